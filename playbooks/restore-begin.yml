# The server of a restore gets the snapshot, while k3s still runs.

- name: Begin the restore
  k3s_restore_begin:
    snapshot: "{{ restore_snapshot }}"
    file: "{{ restore_file | default(omit) }}"
    stored: "{{ restore_stored }}"
    gone: "{{ restore_gone }}"
    empty: "{{ restore_lost | default(false) }}"
    stamp: "{{ restore_stamp }}"
- name: Unpack and check the snapshot
  when: restore_sqlite
  k3s_restore_unpacked:
    snapshot: "{{ restore_snapshot }}"
    token: "{{ restore_token | default(omit) }}"
