id: operation-requester-kept
doc: The annotations quorate.dev/requested-by and quorate.dev/resumes of a TalosOperation are immutable.
resource: talosoperations
operations: [UPDATE]
expression: |
  self.metadata.?annotations[?'quorate.dev/requested-by'] == oldSelf.metadata.?annotations[?'quorate.dev/requested-by']
  && self.metadata.?annotations[?'quorate.dev/resumes'] == oldSelf.metadata.?annotations[?'quorate.dev/resumes']
message: >-
  Changing the annotation quorate.dev/requested-by or quorate.dev/resumes is refused: they record who requested the operation and whether it resumes an earlier one. Leave them unchanged. (operation-requester-kept)
reason: FieldValueForbidden
fieldPath: .metadata.annotations
layers: [webhook, vap]
binds: all-but-controller
