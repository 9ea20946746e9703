# Brings a cluster back: `fleet snapshot restore`, `fleet recover` and `fleet rollback`. The plan of the command names the hosts of each
# phase (src/k3s/restore/rules/restore-plan.ts). After an interruption the next run plans what is left.

- name: Prepare the restore
  import_playbook: restore-prepare.yml

- name: Stop the servers
  import_playbook: restore-stop.yml

- name: Continue with the data of one server
  import_playbook: restore-data.yml

- name: The other nodes join
  import_playbook: restore-nodes.yml

- name: Finish the restore
  import_playbook: restore-finish.yml
