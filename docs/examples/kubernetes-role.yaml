# The rights that the checker needs in a namespace. See docs/clusters.md.
apiVersion: v1
kind: ServiceAccount
metadata: {name: capsize}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: capsize}
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [create, get, list, watch, delete]
  - apiGroups: [""]
    resources: [pods]
    verbs: [create, get, list, watch, delete] # create is for dry runs, which tell what the policy admits
  - apiGroups: [""]
    resources: [pods/exec]
    verbs: [create, get]
  # Only workers need the remaining rules.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [patch]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: capsize}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: capsize}
subjects:
  - {kind: ServiceAccount, name: capsize}
