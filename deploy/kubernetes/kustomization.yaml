# Three members of Tidal: kubectl apply -k deploy/kubernetes
# docs/reference/chart.md has what comes before: namespace.yaml, and a Secret with keys. The namespace is not among the resources,
# because kubectl delete -k would delete it with all data.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: tidal
resources:
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
  - backup.yaml   # idle until you run tidalctl backup enable
components:
  # - non-voters   # two more members that serve reads and do not vote
  # - monitoring   # needs the Prometheus Operator
patches:
  # - path: restore.yaml   # to begin with a backup
configMapGenerator:
  - name: tidal
    files: [tidal.yaml]
images:
  - {name: tidal, newName: ghcr.io/tidaldb/tidal, newTag: 0.8.0}   # use the manifests of the same version
