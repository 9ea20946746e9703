# `fleet snapshot restore --back`: a restore whose source is the databases that an unfinished one has moved aside.

- name: Go back
  import_playbook: restore.yml
  # For `fleet play`, which derives the plan from single inputs.
  vars:
    rollback_work: abandon
