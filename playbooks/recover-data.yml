# The source of a recovery runs with a quorum, and the servers that join again have neither members nor data.

- name: Reset etcd
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Continue alone
      when: lookup('input', 'recovery_plan').resets
      block:
        - import: recover-settings.yml
        - name: Reset etcd to this member
          k3s_restore_reset:
            stamp: "{{ lookup('input', 'restore_stamp') }}"

- name: Quorum
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Stop a server that does not vote
      when:
        - not lookup('input', 'recovery_plan').resets and inventory_hostname in lookup('input', 'restore_replaced')
        - inventory_hostname not in lookup('input', 'recovery_plan').moved
      k3s_restore_stopped:
        target: "{{ lookup('input', 'restore_target') }}"
    - name: Start stopped servers together
      when:
        - not lookup('input', 'recovery_plan').resets
        - inventory_hostname in lookup('input', 'recovery_plan').voters
      k3s_running:
        state: started

- name: Members
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Start k3s with the recovered data
      k3s_recovery_started:
    - name: Node is ready
      k3s_ready:
    - name: Remove old members and lost Nodes
      k3s_recovery_members:

- name: Empty the servers that join again
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Stop k3s
      when: not lookup('input', 'recovery_plan').resets and inventory_hostname in lookup('input', 'restore_replaced')
      k3s_restore_stopped:
        target: "{{ lookup('input', 'restore_target') }}"
    - name: Database moved aside
      when: not lookup('input', 'recovery_plan').resets and inventory_hostname in lookup('input', 'restore_replaced')
      k3s_restore_aside:
        stamp: "{{ lookup('input', 'restore_stamp') }}"

- name: Generation
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Record the generation on the emptied servers
      k3s_recovery_started:

# Together, because the quorum may need each of them.
- name: Unfinished rotation
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Load the new credentials
      when: inventory_hostname in lookup('input', 'recovery_plan').reloaded
      block:
        - name: Stop k3s
          k3s_running:
            state: stopped
        - name: Start stopped servers together
          k3s_running:
            state: started
        - name: Wait for k3s to start
          k3s_recovery_started:
        - name: Node is ready
          k3s_ready:
