# `fleet rotate encryption-keys`: saves a snapshot, encrypts all Secrets with a new key, and restarts every server, beginning with
# the one that has the new key. A cluster that does not encrypt Secrets yet (`rotate_begins`) gets a configuration for it first, which
# every server must load before there is a key.

- name: Checks
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Check that there can be a new key
      k3s_encryption_rotatable:

- name: Node names
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    # The servers get the settings of the inventory below.
    - name: Check settings that cannot change
      when: lookup('input', 'rotate_begins') and not lookup('input', 'rotate_goes_on')
      k3s_fixed_settings:
    - name: Check the space for a start
      when: not lookup('input', 'rotate_goes_on')
      k3s_restartable:
    - name: Keep the node name
      k3s_host_name:
        before: restart

- name: Snapshot
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Save a snapshot first
      k3s_snapshot:
        name: before-key-rotation
        required: false
    - name: Set up the encryption of Secrets
      when: lookup('input', 'rotate_begins') and not lookup('input', 'rotate_goes_on')
      k3s_encryption_begun:

- name: Servers that do not encrypt yet, one at a time
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s with a configuration for encryption
  steps:
    - name: Load the configuration for encryption
      when: lookup('input', 'rotate_begins')
      block:
        - name: Keep the node name
          k3s_host_name:
        - name: Startup files
          k3s_startup_files:
        - name: Own configuration
          k3s_config:
        - name: Unit, environment and scripts
          k3s_install:
        - name: Restart k3s
          k3s_running:
            state: restarted
        - name: Keep the working state for a rollback
          k3s_keep:

- name: New key
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Encrypt all Secrets again
      k3s_encryption_keys:
    - name: Restart k3s
      k3s_running:
        state: restarted

- name: The other servers, one at a time
  hosts: "{{ lookup('setting', 'server_group') }}:!{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s
  steps:
    - name: Restart k3s
      k3s_running:
        state: restarted

- name: All servers have the same keys
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Compare the keys
      k3s_encryption_agreed:

- name: Update the kubeconfigs
  import_playbook: renewed-kubeconfigs.yml
