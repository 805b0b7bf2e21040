# An optional component for clusters with the Prometheus Operator, whose resource definitions it needs. To use it, add it
# to the components of ../kustomization.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - podmonitor.yaml
  - prometheusrule.yaml
  - networkpolicy.yaml
