# `fleet rollback`: a restore with another version of k3s.

- name: Roll back
  import_playbook: restore.yml
