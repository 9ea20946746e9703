# One stopped server gets the database back that a restore has moved aside.

- name: Put the database back
  k3s_restore_back:
    stamp: "{{ lookup('input', 'restore_stamp') }}"
# Only a snapshot of SQLite is unpacked.
- name: Remove the unpacked snapshot
  file:
    path: "{{ lookup('setting', 'k3s_server_location') }}/server/db-unpacked-by-fleet"
    state: absent
