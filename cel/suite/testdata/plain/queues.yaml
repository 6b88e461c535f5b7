apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: queues.example.com
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Queue, plural: queues}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              min: {type: integer, default: 1}
              max: {type: integer, default: 10}
              class:
                type: string
                maxLength: 20
                x-kubernetes-validations:
                - rule: oldSelf.hasValue() || self != 'legacy'
                  optionalOldSelf: true
                  message: The class legacy is closed (deprecated)
            x-kubernetes-validations:
            - rule: self.min <= self.max
  - name: v1beta1
    served: true
    storage: false
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              size: {type: integer}
            x-kubernetes-validations:
            - {rule: self == oldSelf, message: The spec is immutable.}
