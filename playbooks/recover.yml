# `fleet recover`: a restore whose source is a server.

- name: Recover
  import_playbook: restore.yml
