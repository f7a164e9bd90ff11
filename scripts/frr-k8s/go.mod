// Builds frr-k8s, which the tests let judge what speakers tell it; scripts/build_frr_k8s.sh says how.
module ferrolb.invalid/frr-k8s

go 1.27

require github.com/metallb/frr-k8s v0.0.25
