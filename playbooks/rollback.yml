# `fleet rollback`, with SQLite or embedded etcd. It has the variables of restore.yml, and these:
# - `rollback_work`: `restore` until the data is replaced, then `start`, `finish` and `nothing`; or `abandon`.
# - `rollback_begun`, `rollback_started`: its record before the first node stops, and when all nodes run again.
# - `rollback_saver`, `rollback_label`: the server that saves the present state, and the prefix of that snapshot.
# - `rollback_stops`: the hosts to stop. Those that already run with the restored data are not among them.

- name: Install the version of the inventory
  import_playbook: rollback-install.yml

- name: Restore the snapshot
  import_playbook: restore.yml

- name: Finish the rollback
  import_playbook: rollback-finish.yml
