# The values from which the plain manifests are rendered. kustomization.yaml chooses among the files.
image: {repository: tidal, tag: plain}
nonVoters: {enabled: true}
monitoring: {enabled: true}
networkPolicy: {enabled: true}
