id: operation-requester-is-you
doc: If a new TalosOperation has the annotation quorate.dev/requested-by, it must name the user who creates it.
resource: talosoperations
operations: [CREATE]
# The controller is exempt: after the rewind it creates the operation anew, with the name of then.
expression: |
  self.metadata.?annotations['quorate.dev/requested-by'].orValue(request.userInfo.username) == request.userInfo.username
message: >-
  Requesting an operation on behalf of another user is refused. Remove the annotation quorate.dev/requested-by, or set it to your own user name. (operation-requester-is-you)
messageExpression: |
  'Requesting an operation on behalf of %s is refused: you are %s. Remove the annotation quorate.dev/requested-by, or set it to your own user name. (operation-requester-is-you)'.format([
    self.metadata.?annotations['quorate.dev/requested-by'].orValue(''), request.userInfo.username])
reason: FieldValueForbidden
fieldPath: .metadata.annotations
layers: [webhook]
binds: all-but-controller
