# Before any server stops: the target of a restore gets the snapshot, and k3s if it has none.

- name: Snapshot before the restore
  hosts: "{{ lookup('input', 'restore_saver') | default(lookup('input', 'restore_target')) }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Save a snapshot of the present state
      when: not lookup('input', 'restore_goes_on')
      k3s_snapshot:
        name: before-restore
        required: false

- name: Begin the restore
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Check the new server
      when: lookup('input', 'restore_installs')
      block:
        - import: check-airgap.yml
        - name: Check the k3s release
          k3s_release:
        - name: Check the requirements of k3s
          k3s_preflight:
    - import: restore-begin.yml
    # k3s does not start before it has the snapshot: it would bootstrap a new cluster, which the agents would try to join.
    - name: Install k3s on the new server
      when: lookup('input', 'restore_installs')
      block:
        - import: prereq.yml
        - import: stage-release.yml
        - import: k3s-settings.yml
        - name: Activate k3s' SELinux policy
          k3s_policy_boot:
            allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
            reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
        - name: k3s binary
          k3s_binary:
        - name: Unit, environment and scripts
          k3s_install:
