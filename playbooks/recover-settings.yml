# The settings that one node needs in the recovered cluster. Other changes of the inventory are left to `fleet up`.

- name: Startup files
  when: inventory_hostname in lookup('input', 'recovery_plan').reconfigured or inventory_hostname in lookup('input', 'recovery_plan').joining
  k3s_startup_files:
- name: Own configuration
  when: inventory_hostname in lookup('input', 'recovery_plan').reconfigured
  k3s_config:
- name: Membership in the cluster
  k3s_membership:
# The arguments of a joining server may still bootstrap a cluster.
- name: Unit, environment and scripts
  when: inventory_hostname in lookup('input', 'recovery_plan').reconfigured or inventory_hostname in lookup('input', 'recovery_plan').joining
  k3s_install:
