# The settings that one node needs in the restored cluster. Other changes of the inventory are left to `fleet up`.

- name: Startup files
  when: inventory_hostname in hosts_to.reinstall
  k3s_startup_files:
- name: Own configuration
  when: inventory_hostname in hosts_to.reconfigure
  k3s_config:
- name: Membership in the cluster
  when: inventory_hostname in hosts_to.join + hosts_to.learn_addresses
  k3s_membership:
- name: Unit, environment and scripts
  when: inventory_hostname in hosts_to.reinstall
  k3s_install:
