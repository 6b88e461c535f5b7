package v1alpha1

// KeepPolicy retains the last snapshot of each of the most recent days, weeks
// and months, in UTC. A period without a snapshot is not counted, and the
// current period is. Safety snapshots, additional snapshots and those taken
// without a quorum or during a dispute are never chosen for a period.
type KeepPolicy struct {
	// daily is the number of days.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=300
	Daily int32 `json:"daily,omitempty"`
	// weekly is the number of weeks, which begin on Monday.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=300
	Weekly int32 `json:"weekly,omitempty"`
	// monthly is the number of months.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=300
	Monthly int32 `json:"monthly,omitempty"`
}

// DefaultRegion is the region of an object store that sets none.
const DefaultRegion = "us-east-1"

// StoreProvider is the API of an object store.
// +kubebuilder:validation:Enum=S3;Azure
type StoreProvider string

// The providers of object stores.
const (
	ProviderS3    StoreProvider = "S3"
	ProviderAzure StoreProvider = "Azure"
)

// Compression is how a snapshot is compressed before it is encrypted.
// +kubebuilder:validation:Enum=none;zstd
type Compression string

// The kinds of compression.
const (
	CompressionNone Compression = "none"
	CompressionZstd Compression = "zstd"
)

// ServerSideEncryption is how an S3 store encrypts the objects that it receives.
// +kubebuilder:validation:Enum=AES256;"aws:kms"
type ServerSideEncryption string

// The kinds of server-side encryption.
const (
	EncryptionAES256 ServerSideEncryption = "AES256"
	EncryptionKMS    ServerSideEncryption = "aws:kms"
)

// ObjectStore is a bucket in an S3-compatible object store, or a container in
// Azure Blob Storage.
type ObjectStore struct {
	// provider is S3 or Azure. Defaults to S3.
	// +optional
	Provider StoreProvider `json:"provider,omitempty"`
	// endpoint is the URL of the object store. For S3, it defaults to the AWS
	// endpoint of the region. For Azure, it is the URL of the storage account,
	// and required.
	// +optional
	// +kubebuilder:validation:MaxLength=300
	// +kubebuilder:validation:Pattern=`^https?://[-A-Za-z0-9._:\[\]]+(/[-A-Za-z0-9._~%/]*)?$`
	Endpoint string `json:"endpoint,omitempty"`
	// region is the region of an S3 store. Defaults to us-east-1.
	// +optional
	// +kubebuilder:default="us-east-1"
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[-A-Za-z0-9._]*$`
	Region string `json:"region,omitempty"`
	// bucket is the name of the bucket, or of the Azure container.
	// +required
	// +kubebuilder:validation:MinLength=3
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9][-A-Za-z0-9._:]*$`
	Bucket string `json:"bucket"`
	// prefix is the path within the bucket, without a leading or trailing slash.
	// Defaults to the root of the bucket.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[^/\s\x00-\x1f\x7f]+(/[^/\s\x00-\x1f\x7f]+)*$`
	Prefix string `json:"prefix,omitempty"`
	// hostStyle selects virtual-hosted-style URLs (bucket.endpoint) instead of
	// path-style URLs, for stores that require them. It is not needed if
	// endpoint is unset, as for AWS S3.
	// +optional
	HostStyle bool `json:"hostStyle,omitempty"`
	// serverSideEncryption asks an S3 store to encrypt each new object with its
	// own key (AES256) or with a KMS key (aws:kms). Quorate encrypts snapshots
	// before the upload in any case.
	// +optional
	ServerSideEncryption ServerSideEncryption `json:"serverSideEncryption,omitempty"`
	// kmsKeyID is the ID, alias or ARN of the KMS key, and implies aws:kms.
	// Defaults to the store's default KMS key.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:Pattern=`^[!-~]*$`
	KMSKeyID string `json:"kmsKeyID,omitempty"`
	// credentialsRef names a Secret with the keys accessKeyID and
	// secretAccessKey, and sessionToken for temporary credentials. For Azure,
	// the keys are accountName and accountKey. Add ca.crt (PEM) if the store's
	// certificate is signed by a private CA. It replaces the system's CAs. If
	// credentialsRef is unset, the manager uses its own cloud identity, provided
	// that its --cloud-identity flag lists this namespace and bucket.
	// +optional
	CredentialsRef LocalRef `json:"credentialsRef,omitzero"`
}
