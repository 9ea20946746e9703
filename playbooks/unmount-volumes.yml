# For a play with `strategy: linear`, before all pods end: the pods that serve a volume can run on any node. A pod that serves a shared
# file system can keep its data on an attached volume.

- name: Unmount shared volumes
  k3s_volumes_unmounted:
    kind: shared
- name: Unmount attached volumes
  k3s_volumes_unmounted:
    kind: attached
