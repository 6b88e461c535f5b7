# The tier of every Go test. test/README.md says what each tier is for.
#
# The product's module is not listed: make test runs it with -short, and CI repeats each test that checks testing.Short.
# Every other package that has tests must be listed. Packages start in the order of this file, two at a time. Slow ones
# go first, but the two heaviest, realnodes and etcd, stand apart so that they barely overlap.
#
#   default          the tier of the tests that are not named; quick if left out
#   quick, ci, long  tests in another tier than the default
#   minutes          how long the long tests take together; they are cut into slices of 3 minutes
#   alone            long tests that get a slice each, with their minutes
#   parallel         how many subtests of such a test run at the same time, if not 4
#   sharded          long tests that share one slice, in which several processes divide their cases
#
# Minutes are estimates for two cores of a 2.0 GHz Xeon. Correct them when a slice takes longer.

minutes: {quick: 8, ci: 26}

packages:
  - path: test/suites/realnodes
    default: long
    ci:
      - TestInstall
      - TestFirstEtcd
      - TestScaleUnderWrites
      - TestShortestEtcdTellsStrangersNothing
      - TestSimultaneousDisruptions
      - TestChartIsProtectedWithOneManifest
      - TestTLS
      - TestANodeLosesPower
      - TestAnEtcdBeginsWithASnapshot
      - TestUninstallAndInstallAgain
    minutes: 38
    alone:
      TestBackUpAControlPlane: 12
      TestBesideAPolicyEngine: 10
      TestChartKeepsItsData: 5
      TestChartMembersThatTheManagerCannotSee: 4
      TestChartRepairs: 5
      TestChartRollingUpdate: 5
      TestChartSweep: 10
      TestChartsUnderRandomDisruptions: 12
      TestChartsWithHelm: 6
      TestChartWithoutQuorumOrWebhook: 6
      TestDeadPodsCanBeDeletedBesideANewPod: 5
      TestDeadPodsThatSayReadyCanBeDeleted: 5
      TestDefaultsAreOmitted: 8
      TestDeletedPersistentVolumesAreRecreated: 5
      TestDeletionLeavesTheSharedClusterItsQuorum: 6
      TestDrainsWaitDuringADispute: 9
      TestEmergencyPageWithAStoreInsideTheCluster: 5
      TestHighUserIDs: 4
      TestLearnerJoinsAfterItsSnapshotHangs: 6
      TestLeasedKeysOutliveARestore: 11
      TestMemberIsNotRemovedForAVolumeThatCannotExist: 5
      TestMembersRunOutOfMemory: 5
      TestMigrationFromBitnami: 6
      TestNodesOfDeadMembers: 6
      TestObstacles: 7
      TestRecorderCatchesUpOnlyOnASmallBacklog: 6
      TestRequestsThatStopHealthyMembers: 9
      TestRestoreWithADeadNodeStopsNothing: 6
      TestRestoreFromAnUnreachableStoreStopsNothing: 7
      TestRestoreAfterAllVolumesAreDestroyed: 6
      TestPasswordAndCAAreRotated: 12
      TestPersistentVolumesAreDeleted: 5
      TestPodsStayProtectedWhileTheManagerIsCutOff: 5
      TestSecuredEtcdIsUpgradedScaledRestoredAndRecovered: 10
      TestRandomCommands: 12
      TestRandomCommandsWithoutProtection: 5
      TestRandomSimultaneousDisruptions: 25
      TestHelmInstallsTheSame: 5
      TestManualOfControlPlanes: 9
      TestManualOfMovingASingleMember: 5
      TestManualOfProduction: 7
      TestManualOfInstallation: 15
      TestManualOfLostQuorum: 8
      TestManualOfRestore: 4
      TestShortOutages: 13
      TestSweep: 9
      TestTwoBackupsShareAPrefix: 9
      TestUpgradeFromFirstRelease: 18
      TestUpgradeFromLatestRelease: 15
      TestUpkeepOfSpace: 6
      TestUpkeepOfVersions: 10
      TestUpkeepOfVolumes: 5

  - path: test/suites/move
    default: long
    alone:
      TestClustersShareOnlyLoadBalancers: 5
      TestManualOfCancelingAMove: 8
      TestManualOfMoving: 9
      TestManualOfMovingFromMachines: 8
      TestMoveOfTheOldestEtcd: 9
      TestMoveOverABreakingLink: 14
      TestSourceIsLost: 9
      TestTargetIsLost: 9

  - path: test/suites/realtalos
    default: long
    alone:
      TestFirewall: 5
      TestRecoverQuorum: 14
      TestReplaceADeadNode: 8
      TestRestoreErasesNothingUnsaved: 9
      TestWithDiscovery: 10
      TestWithoutDiscovery: 20
  - {path: test/suites/kubeadm, default: long, alone: {TestBackUpAndRestoreKubeadm: 9}}
  - {path: test/suites/patroni, default: long, alone: {TestPatroniKeepsItsPrimary: 7}}
  - {path: test/suites/unfamiliar, default: long, alone: {TestUnfamiliarCluster: 7}}

  - path: test/suites/admission
    default: ci
    quick: [TestScaleSubresource]
    long: [TestManyAdmissionRules, TestOtherNamespacesAreNeverHeldUp, TestOtherSecretsAreNeverHeldUp]
    minutes: 3

  - path: test/suites/talosmachine
    default: long
    ci:
      - TestBudgetHoldsTheDrain
      - TestEndpointOfAnotherCluster
      - TestKilledAfterTheLeave
      - TestLeaderDeparts
      - TestLeaveFails
      - TestQuorumNotSafeThenHealed
      - TestRemovedNodeReboots
      - TestSelfLeave
      - TestSilentNodeIsRemovedByASurvivor
      - TestTwoDeletionsAtOnce
      - TestWorker
      - TestWorkerOfAnotherCluster
    minutes: 11
    alone: {TestCrashMatrix: 15}
    parallel: {TestCrashMatrix: 8}

  - path: test/harness/faketalos
    default: long
    # The named tests are for the product's Talos client. The others test the simulator.
    ci:
      - TestContract
      - TestCutSnapshotByTheProduct
      - TestRestoreByTheProduct
      - TestSilentNodeAndTheProduct
    minutes: 9
    alone: {TestRecoverPastUnstartedLearners: 2, TestRecoverRebootsNodesThatGaveUp: 2}

  - path: test/suites/etcd
    default: long
    quick: [TestLeaderGoesLast]
    ci:
      - TestAnotherClusterAnswers
      - TestHibernateHalfWayIn
      - TestHistoryFillsTheQuota
      - TestJoinedEtcdIsDeleted
      - TestLostDisk
      - TestLostDiskWithoutQuorum
      - TestLostLearnerMakesWay
      - TestLostQuorum
      - TestMemberWithLostRevisionsIsReplaced
      - TestMigration
      - TestNamespaceIsRecreatedWithoutOwners
      - TestNewClusterNeverServesAnonymousClients
      - TestOpenEtcdIsClosed
      - TestRemovalIsWithheldAndHealed
      - TestReplaceTheOnlyVolume
      - TestRestoreInPlace
      - TestRestoreKeys
      - TestRestoreOfAnAlteredSnapshot
      - TestRestoreToATime
      - TestRevertedInTheWindow
      - TestRuleNeedsRecentBackup
      - TestSafetySnapshotHasEveryAcknowledgedWrite
      - TestSnapshotsBeforeChanges
      - TestStagedRestore
      - TestSurplusPodThatComesBackIsSwept
      - TestTemplateIsRolledOnePodAtATime
    minutes: 45
    alone:
      TestActionsAgainstObstacles: 28
      TestCrashMatrix: 40
      TestCrashMatrixOfPeerTLS: 8
      TestCrashMatrixOfRecoveries: 12
      TestCrashMatrixOfRepairs: 10
      TestCrashMatrixOfUpgrades: 6
      TestPasswordClientKeepsOneConnection: 12
      TestShortOutages: 10
      TestStatusNamesTheCause: 8
    parallel:
      TestActionsAgainstObstacles: 5
      TestCrashMatrixOfPeerTLS: 6
      TestCrashMatrixOfRecoveries: 6
      TestCrashMatrixOfRepairs: 6
      TestShortOutages: 5
      TestStatusNamesTheCause: 5

  - path: test/suites/talosrestore
    default: long
    ci: [TestControllerOnAControlPlane, TestLiveRestore]
    minutes: 21
    alone:
      TestContainerIsKilled: 3
      TestCrashMatrixOfReplacedPods: 8
      TestRestoreOfALargeDatabase: 12
      TestRestoreToATarget: 5
    sharded: {tests: [TestCrashMatrix, TestCrashMatrixOfSkew], shards: 6, minutes: 27}

  - path: test/suites/model
    default: long
    ci: [TestCommandKeepsItsHistoryBesideAnotherCluster, TestCommandKeepsWhatOtherFlagsKeep, TestCronAfterAWrongClock, TestFixedSeeds]
    minutes: 3
    alone:
      TestCommand: 5
      TestCompany: 10
      TestExternalMembersAreReplacedWithoutGap: 4
      TestExternalPasswordAndRestore: 4
      TestExternalWipeBehindManyWrites: 3
      TestLineageOfAResource: 3
      TestLineageOfTheCommand: 2
      TestLostVolumes: 4
      TestOnlyRequiredSettings: 4
      TestNewSeedsOfExternalClusters: 18
      TestNewSeedsOfTheCommand: 18
      TestSlowWatch: 2
      TestSuccessorIsRefused: 4
      TestWritesDuringRestores: 3
    parallel: {TestLineageOfAResource: 6, TestLineageOfTheCommand: 6}
    sharded: {tests: [TestNewSeeds], shards: 3, minutes: 18}

  - {path: test/suites/quickstart, default: ci, long: [TestQuickStartWithConfinedManager], minutes: 3, alone: {TestChangeWindow: 5}}

  - path: test/suites/talosrecovery
    default: long
    ci: [TestCommandGoesOn, TestEndpointNodeCannotBeDeleted, TestRestoreRefusesADeadEndpoint]
    minutes: 18
    alone: {TestCrashMatrixOfQuorumRecoveries: 14}

  - path: test/suites/agent
    default: long
    ci: [TestCopiedDisk, TestDatabaseWithoutWAL, TestPowerFailure, TestPredecessorsDisks]
    minutes: 6

  - {path: test/suites/parity, default: long, minutes: 3, alone: {TestLayersAgree: 10}}
  - {path: test/suites/console, default: long, ci: [TestPages], minutes: 3}
  - path: test/suites/snapshots
    default: long
    ci:
      - TestDataDirectoriesStartAsACluster
      - TestPageOnTheFirstBackup
      - TestPageOnUndoInAnotherEtcd
      - TestReadingLeavesNothingBehind
      - TestResealedIsAccepted
      - TestRestoreDrill
      - TestSomeRevisionsEqualALiveRead
    minutes: 14
  - {path: test/suites/disks, default: long, minutes: 2}
  - {path: test/suites/chaos, default: long, minutes: 3, alone: {TestChaosOnRealNodes: 38}}
  - {path: test/suites/hostile, default: long, minutes: 4, alone: {TestLargeForeignObjects: 20, TestAuditBesideLargeObjects: 12}}
  - {path: test/suites/etcdclient, default: long, ci: [TestConnectionMistakesOfTheCommand, TestConnectionMistakesInAStatus], minutes: 1}
  - {path: test/suites/released, default: ci, long: [TestManagerTakesOverTheEtcdsOfReleases], minutes: 6}
  - {path: test/suites/gitops, default: ci}
  - {path: test/cmd/up, default: ci}

  - {path: test/harness/cluster, default: long, minutes: 2}
  - {path: test/harness/etcdcluster, default: long, minutes: 1}
  - {path: test/harness/fakenode, default: long, minutes: 2}
  - {path: test/harness/realnode, default: long, minutes: 1}
  - {path: test/harness/s3, default: ci} # also tests the product's S3 client
  - {path: test/harness/azurite, default: ci} # tests the product's Azure client
  - {path: test/harness/fakenode/wrap, default: ci}
  - {path: test/harness/process, default: ci}
  - {path: test/harness/world, default: ci}
  - {path: test/harness/world/script, default: ci}

  - {path: test/harness/manual}
  - {path: test/tiers}
  - {path: test/checklist}
  - {path: test/cmd/mutants, default: ci}
  - {path: test/cmd/run-tests, default: ci}
  - {path: test/tools/build, default: ci}
  - {path: test/tools/build/pause, default: ci}
  - {path: test/benchmarks/runner, default: long, minutes: 3}
  - {path: release, default: long, minutes: 5}
  - {path: release/image, default: ci}

# Targets of the Makefile that belong to the long tier. Each is a slice.
targets:
  - {make: test-policy, minutes: 1}
  - {make: test-parity, minutes: 10}
  - {make: test-fuzz, minutes: 12} # most of it compiles with instrumentation
  - {make: test-disk-sets, minutes: 5}
  - {make: test-histories, minutes: 15}
  - {make: test-race-backup, minutes: 20} # most of it compiles with instrumentation
  - {make: demo, minutes: 2}
  - {make: demo-checks, minutes: 1}
  - {make: demo-talos, minutes: 2}
  - {make: demo-restore, minutes: 2}
  - {make: test-oldest, minutes: 20}
  - {make: test-newest, minutes: 20}
  # These include the installation of the store. They need micromamba or Debian, so keep them
  # above the 4 minutes of the slices that every CI run chooses from.
  - {make: test-minio, minutes: 7}
  - {make: test-garage, minutes: 6}
  - {make: test-seaweedfs, minutes: 8}
  - {make: test-ceph, minutes: 7}
