# A CRD with one of each thing that the engine must treat as the API server does.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  names: {plural: widgets, singular: widget, kind: Widget, listKind: WidgetList}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        x-kubernetes-validations:
        - rule: "!has(self.spec.size) || self.metadata.name != 'forbidden'"
          message: name is refused
          reason: FieldValueForbidden
        - rule: self.spec.size >= oldSelf.spec.size
          message: spec.size is lowered; raise it (size-grows)
          messageExpression: "'size went from %d to %d (size-grows)'.format([oldSelf.spec.size, self.spec.size])"
          reason: FieldValueForbidden
          fieldPath: .spec.size
        - rule: "self.status.phase != 'Broken'"
          message: phase must not be Broken
        properties:
          apiVersion: {type: string}
          kind:
            type: string
            x-kubernetes-validations:
            - {rule: "self != 'Odd'", message: kind is odd}
          metadata: {type: object}
          spec:
            type: object
            x-kubernetes-validations:
            - rule: "!has(self.size) || self.size < 8"
              message: size is above 7; lower it (size-limit)
              messageExpression: "'size %d is above 7; lower it (size-limit)'.format([self.size])"
              fieldPath: .size
            - rule: "!(has(self.size) && has(self.other)) || self.size != self.other"
              message: size equals other
              reason: FieldValueDuplicate
            - rule: "!has(self.names) || self.names.all(n, n != 'bad')"
              messageExpression: "self.names[99]"
            - rule: "!has(self.names) || !self.names.exists(n, n == 'newline')"
              message: a name has a newline
              messageExpression: "'two\\nlines'"
            - rule: "!has(self.names) || !self.names.exists(n, n == 'empty')"
              message: "  a name is empty  "
              messageExpression: "' '"
            - rule: "!has(self.port) || self.port != 80"
              message: port 80 is taken
              reason: FieldValueRequired
            - rule: "!has(self.port) || self.port > 10"
              message: port is low
            - rule: "!has(self.when) || self.when > timestamp('2020-01-01T00:00:00Z')"
              message: when is too early
            - rule: "!has(self.wait) || self.wait < duration('1h')"
              message: wait is too long
            - rule: "!has(self.share) || self.share / 2.0 < 10.0"
              message: share is too large
            - rule: "!has(self.secret) || size(self.secret) < 3"
              message: secret is too long
            - rule: "!has(self.tags) || self.tags == oldSelf.tags || self.tags.size() > 1"
              message: tags changed
            - rule: "!has(self.items) || self.items == oldSelf.items"
              message: items changed
            - rule: "!has(self.template) || self.template.metadata.name != ''"
              message: template has no name
            - rule: "!has(self.__namespace__) || self.__namespace__ != 'kube-system'"
              message: namespace is not yours
              fieldPath: .namespace
            - rule: "!oldSelf.hasValue() || !has(self.size) || !has(oldSelf.value().size) || self.size != oldSelf.value().size + 3"
              message: size went up by 3
              optionalOldSelf: true
            - rule: "oldSelf.hasValue() || !has(self.other) || self.other != 9"
              message: other is 9 from the start
              optionalOldSelf: true
            - rule: "!has(self.labels) || self.labels.all(k, k != 'bad')"
              message: a label is bad
              fieldPath: .labels['a.b/c']
            properties:
              size: {type: integer, minimum: 0}
              other: {type: integer, nullable: true}
              names: {type: array, items: {type: string}, maxItems: 5}
              tags: {type: array, items: {type: string}, x-kubernetes-list-type: set}
              port: {x-kubernetes-int-or-string: true}
              when: {type: string, format: date-time}
              wait: {type: string, format: duration}
              share: {type: number}
              secret: {type: string, format: byte}
              namespace:
                type: string
                x-kubernetes-validations:
                - {rule: "self != 'default'", message: namespace is the default}
                - {rule: "self == oldSelf", message: namespace is immutable, reason: FieldValueForbidden}
              dash-ed:
                type: string
                nullable: true
                x-kubernetes-validations:
                - {rule: "self != 'x'", message: dash-ed is x}
              labels:
                type: object
                maxProperties: 4
                additionalProperties:
                  type: string
                  x-kubernetes-validations:
                  - {rule: "self != 'no'", message: value is no}
                  - {rule: "self.size() >= oldSelf.size()", message: value is cut}
              free: {type: object, x-kubernetes-preserve-unknown-fields: true}
              bag:
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - {rule: "!has(self.set) || !has(oldSelf.set) || self.set == oldSelf.set", message: sets differ}
                - {rule: "!has(self.set) || !has(self.list) || (self.set + self.list).size() < 5", message: set and list are long}
                - {rule: "!has(self.set) || !has(oldSelf.set) || self.set + oldSelf.set == oldSelf.set + self.set", message: set sums differ}
                - {rule: "!has(self.list) || !has(oldSelf.list) || self.list + oldSelf.list == oldSelf.list + self.list", message: list sums differ}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || self.keyed == oldSelf.keyed", message: keyed lists differ}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || self.keyed + oldSelf.keyed == oldSelf.keyed + self.keyed", message: keyed sums differ}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || (self.keyed + oldSelf.keyed)[0] == oldSelf.keyed[0]", message: first keyed differ}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || self.keyed.filter(k, k.name != '') == oldSelf.keyed.filter(k, k.name != '')", message: filtered keyed differ}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || self.keyed.all(k, k in oldSelf.keyed)", message: a keyed is new}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || oldSelf.keyed.map(k, k.name).all(n, n in self.keyed.map(k, k.name))", message: a keyed is gone}
                - {rule: "!has(self.keyed) || self.keyed.all(k, self.keyed.exists_one(o, o.name == k.name))", message: keyed is listed twice}
                - {rule: "!has(self.things) || !has(oldSelf.things) || self.things == oldSelf.things", message: things differ}
                - {rule: "!has(self.things) || self.things.all(k, has(self.things[k].v) && self.things[k].v != 3)", message: a thing is 3}
                - {rule: "!has(self.things) || !('a' in self.things) || self.things.a != self.things['a'] || size(self.things) < 2", message: things are many}
                - {rule: "!has(self.list) || !has(oldSelf.list) || [self.list, ['x']] == [oldSelf.list, ['x']]", message: wrapped lists differ}
                - {rule: "!has(self.list) || !('bad' in self.list)", message: the list is bad}
                - {rule: "!has(self.list) || self.list.size() < 2 || self.list[1] != self.list[0]", message: the list repeats}
                - {rule: "!has(self.list) || self.list[2] != 'a'", message: the third is a}
                - {rule: "self.?keyed[?0].?name.orValue('none') != 'no'", message: the first name is no}
                - {rule: "optional.ofNonZeroValue(self.?keyed) == optional.ofNonZeroValue(oldSelf.?keyed)", message: optional keyed differ}
                - {rule: "self.?set == oldSelf.?set", message: optional sets differ}
                - {rule: "self == oldSelf || self.a__dot__b == self.x__underscores__y", message: odd names differ}
                - {rule: "!has(self.grid) || !has(oldSelf.grid) || self.grid == oldSelf.grid || self.grid.exists(row, row == ['a'])", message: grids differ}
                - {rule: "!has(self.grid) || (self.grid + self.grid)[0] == self.grid[0]", message: grid sum differs}
                - {rule: "!has(self.list) || self.list.join(',') != 'a,b'", message: the list is a and b}
                - {rule: "!has(self.set) || !has(self.list) || sets.contains(self.list, self.set)", message: the set is not in the list}
                - {rule: "!has(self.list) || self.list.sort() == self.list", message: the list is not sorted}
                - {rule: "!has(self.things) || self.things.transformMap(k, v, v.v)['a'] > 1", message: thing a is small}
                - {rule: "type(self.list) == list && type(self.things) == map && type(self) == type(oldSelf)", message: odd types}
                - {rule: "!has(self.list) || dyn(self.list) != dyn(['a']) && dyn(self.things) != dyn({'a': 1})", message: dynamic values are equal}
                - {rule: "'%s' .format([self.list]) != '[a]'", message: the list prints as a}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || self.keyed == oldSelf.keyed.filter(k, true)", message: a keyed list differs from a filtered one}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || oldSelf.keyed.filter(k, true) == self.keyed", message: a filtered one differs from the keyed list}
                - {rule: "!has(self.keyed) || !has(oldSelf.keyed) || self.keyed + oldSelf.keyed.filter(k, true) == oldSelf.keyed", message: a filtered one adds to the keyed list}
                - {rule: "!has(self.things) || self.things == {'a': self.things['a']}", message: there is more than thing a}
                - {rule: "!has(self.things) || !has(oldSelf.things) || self.things == {'a': oldSelf.things['a']}", message: thing a is not the old one}
                - {rule: "!has(self.grid) || self.grid == [self.grid[0], ['a']]", message: the grid is another}
                - {rule: "!has(self.keyed) || self.keyed[0] in (self.keyed + oldSelf.keyed) || self.keyed[0] in [self.keyed[1]]", message: the first is not in the sum}
                - {rule: "!has(self.frees) || !has(oldSelf.frees) || self.frees[0] in oldSelf.frees || self.frees[0] in [oldSelf.frees[1]]", message: the first free one is new}
                - {rule: "!has(self.frees) || !has(oldSelf.frees) || self.frees == [oldSelf.frees[0]]", message: the free ones differ}
                - {rule: "self.anything == oldSelf.anything", message: anything differs}
                properties:
                  a.b: {type: string}
                  x__y: {type: string}
                  frees: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}
                  anything: {type: object, x-kubernetes-preserve-unknown-fields: true}
                  set: {type: array, items: {type: string}, x-kubernetes-list-type: set}
                  list: {type: array, items: {type: string}, x-kubernetes-list-type: atomic}
                  grid: {type: array, items: {type: array, items: {type: string}}}
                  keyed:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [name]
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      required: [name]
                      properties:
                        name: {type: string}
                        v: {type: integer, nullable: true}
                  things:
                    type: object
                    additionalProperties:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        v: {type: integer}
                        w: {type: string}
              template:
                type: object
                x-kubernetes-embedded-resource: true
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - {rule: "self.kind != 'Secret'", message: a secret is no template}
                - {rule: "!has(self.size) || self.size < 5 || self.metadata.name == 'n'", message: a large template has another name}
                properties:
                  size: {type: integer}
              items:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                x-kubernetes-validations:
                - {rule: "self.size() < 2", message: too many items}
                items:
                  type: object
                  required: [name]
                  x-kubernetes-validations:
                  - {rule: "!has(self.weight) || self.weight < 5", message: weight is too large, fieldPath: .weight}
                  - {rule: "!has(self.weight) || !has(oldSelf.weight) || self.weight >= oldSelf.weight", message: weight is lowered, reason: FieldValueForbidden}
                  properties:
                    name: {type: string}
                    weight: {type: integer}
                    note:
                      type: string
                      x-kubernetes-validations:
                      - {rule: "self != 'no'", message: note is no}
              pairs:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [a, b]
                items:
                  type: object
                  required: [a, b]
                  x-kubernetes-validations:
                  - {rule: "self.v == oldSelf.v", message: pair is immutable}
                  properties:
                    a: {type: string}
                    b: {type: integer}
                    v: {type: integer}
              plain:
                type: array
                x-kubernetes-validations:
                - {rule: "self.size() < 2", message: too many plain, messageExpression: "'%d plain before'.format([oldSelf.size()])"}
                items:
                  type: object
                  x-kubernetes-map-type: atomic
                  x-kubernetes-validations:
                  - {rule: "self.v < 5", message: plain is too large}
                  properties:
                    v: {type: integer}
              both:
                type: object
                properties:
                  left: {type: integer}
                  right: {type: integer}
                allOf:
                - x-kubernetes-validations:
                  - {rule: "self.left < 5", message: left is too large}
                  properties:
                    right:
                      x-kubernetes-validations:
                      - {rule: "self < 5", message: right is too large}
                      - {rule: "self >= oldSelf", message: right is lowered}
          status:
            type: object
            nullable: true
            x-kubernetes-validations:
            - {rule: "!has(self.phase) || self.phase != 'Unknown'", message: phase is unknown}
            properties:
              phase: {type: string}
