# The mock driver's manifest always pulls its snapshotter, and the nodes reach no registry.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: loaded-snapshotter
spec:
  matchConstraints:
    objectSelector:
      matchLabels: {app: csi-mockplugin-snapshotter}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  reinvocationPolicy: Never
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: '[JSONPatch{op: "add", path: "/spec/containers/0/imagePullPolicy", value: "IfNotPresent"}]'
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: loaded-snapshotter
spec:
  policyName: loaded-snapshotter
