id: operation-requester-kept
doc: Who ordered an operation, and whether the controller made it again from a marker, does not change once it exists.
resource: talosoperations
operations: [UPDATE]
expression: |
  self.metadata.?annotations[?'quorate.dev/requested-by'] == oldSelf.metadata.?annotations[?'quorate.dev/requested-by']
  && self.metadata.?annotations[?'quorate.dev/resumes'] == oldSelf.metadata.?annotations[?'quorate.dev/resumes']
message: >-
  Changing who ordered an operation is refused: the annotations quorate.dev/requested-by and quorate.dev/resumes are kept as they were given. Leave them as they are. (operation-requester-kept)
reason: FieldValueForbidden
fieldPath: .metadata.annotations
layers: [webhook, vap]
binds: all-but-controller
