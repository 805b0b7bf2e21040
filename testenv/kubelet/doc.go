// Package kubelet follows the guide to Kubernetes on a real node: the image from the Dockerfile, the chart with its hooks, a kubelet,
// containerd, kube-proxy and CoreDNS. Clients write all the while, and each acknowledged write is read back.
//
// The node lives in namespaces of its own, and has no route to the outside (node/node.sh). It needs root, Debian 12 on amd64, cgroup v1
// and micromamba; elsewhere the tests skip.
//
//	go test -tags soak -v -timeout 30m ./testenv/kubelet [-revision COMMIT]
package kubelet
