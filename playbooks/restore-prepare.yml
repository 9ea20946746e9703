# All that can be done before a server stops.

- name: Checks
  hosts: "{{ lookup('input', 'restore_plan').checked }}:{{ lookup('input', 'restore_plan').newServers }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - name: Check the release to install
      when: inventory_hostname in lookup('input', 'restore_plan').versioned + lookup('input', 'restore_plan').newServers
      block:
        - import: check-airgap.yml
        - name: Check the k3s release
          k3s_release:
    - name: Check settings that cannot change
      when: inventory_hostname in lookup('input', 'restore_plan').checked
      k3s_fixed_settings:
    - name: Check the requirements of k3s
      when: inventory_hostname in lookup('input', 'restore_plan').newServers
      k3s_preflight:

- name: Releases
  hosts: "{{ lookup('input', 'restore_plan').versioned }}:{{ lookup('input', 'restore_plan').upgraded }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - name: Clean up after interrupted runs
      leftovers:
    - import: stage-release.yml

# An older k3s may reject the settings that came with the upgrade. k3s reads these files only when it starts.
- name: Settings
  hosts: "{{ lookup('input', 'restore_plan').versioned }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - import: k3s-settings.yml
    - name: Unit, environment and scripts
      k3s_install:
    - name: Remove unused startup files
      k3s_startup_files:
        prune: true

- name: Begin the restore
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Save a snapshot of the present state
      when: inventory_hostname == lookup('input', 'restore_plan').undo.server | default('')
      k3s_snapshot:
        name: "{{ lookup('input', 'restore_plan').undo.name }}"
        required: "{{ lookup('input', 'restore_plan').undo.isRequired }}"
    - name: Prepare the snapshot
      when: inventory_hostname == lookup('input', 'restore_plan').source.server and lookup('input', 'restore_plan').source.data == 'snapshot'
      block:
        - name: Begin the restore
          k3s_restore_begin:
            snapshot: "{{ lookup('input', 'restore_plan').source.name }}"
            file: "{{ lookup('input', 'restore_plan').source.file | default(omit) }}"
            stored: "{{ lookup('input', 'restore_plan').source.isStored }}"
            gone: "{{ lookup('input', 'restore_plan').gone }}"
            empty: "{{ lookup('input', 'restore_plan').isOnEmpty }}"
            stamp: "{{ lookup('input', 'restore_plan').stamp }}"
        - name: Unpack and check the snapshot
          when: lookup('input', 'restore_plan').source.isSqlite
          k3s_restore_unpacked:
            snapshot: "{{ lookup('input', 'restore_plan').source.name }}"
            token: "{{ lookup('input', 'restore_plan').source.token | default(omit) }}"
    - name: Begin the recovery
      when: inventory_hostname == lookup('input', 'restore_plan').source.server and lookup('input', 'restore_plan').source.data in ['member', 'quorum']
      k3s_recovery_begin:
    - name: Record the other version
      when: inventory_hostname in lookup('input', 'restore_plan').versioned
      block:
        - name: Record the rollback
          k3s_rollback_record:
            record: "{{ lookup('input', 'restore_plan').version.begun }}"
            losses: "{{ lookup('input', 'restore_plan').version.losses }}"
        - name: Save the baseline of the workloads
          when: lookup('input', 'restore_plan').source.data != 'restored'
          k3s_rollback_baseline:
    - name: Use the token of an unfinished rotation
      when: lookup('input', 'restore_plan').newToken is defined
      k3s_token_held:
        from: "{{ lookup('input', 'restore_plan').source.server }}"
        token: "{{ lookup('input', 'restore_plan').newToken }}"
    - name: Find the other servers
      when: inventory_hostname in lookup('input', 'restore_plan').readdressed
      block:
        - name: Keep the node name
          k3s_host_name:
            before: restart
        - import: restore-network.yml

# k3s does not start before it has the snapshot: it would bootstrap a new cluster, which the agents would try to join.
- name: Install k3s on the new server
  hosts: "{{ lookup('input', 'restore_plan').newServers }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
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
