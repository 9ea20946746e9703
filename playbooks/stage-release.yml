# Brings the release of the inventory to one node, beside the k3s that runs there.

# On a new node k3s unpacks itself while the images follow.
- name: Stage the k3s release
  k3s_stage:
- name: Container images
  k3s_images:
