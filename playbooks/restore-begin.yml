# The server of a restore gets the snapshot, while k3s still runs.

- name: Begin the restore
  k3s_restore_begin:
    snapshot: "{{ lookup('input', 'restore_snapshot') }}"
    file: "{{ lookup('input', 'restore_file') | default(omit) }}"
    stored: "{{ lookup('input', 'restore_stored') }}"
    gone: "{{ lookup('input', 'restore_gone') }}"
    empty: "{{ lookup('input', 'restore_lost') }}"
    stamp: "{{ lookup('input', 'restore_stamp') }}"
- name: Unpack and check the snapshot
  when: lookup('input', 'restore_sqlite')
  k3s_restore_unpacked:
    snapshot: "{{ lookup('input', 'restore_snapshot') }}"
    token: "{{ lookup('input', 'restore_token') | default(omit) }}"
