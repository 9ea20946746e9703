# The settings of one node, which k3s reads at its next start.

- name: Startup files
  k3s_startup_files:
- name: Private registries
  k3s_registries:
- name: Own configuration
  k3s_config:
- name: Membership in the cluster
  k3s_membership:
