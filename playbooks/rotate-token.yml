# `fleet rotate token`: generates a new token on the server `rotate_on` and gives it to all servers, then restarts them one at a
# time. Each agent gets a new bootstrap token before its restart. After an interruption the next run uses the same server token.

- name: Checks
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - name: Check the space for a start
      when: not lookup('input', 'rotate_goes_on')
      k3s_restartable:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - name: Check that every node can get a new token
      k3s_token_movable:
        from: "{{ lookup('input', 'rotate_on') }}"

- name: New token
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Save a snapshot first
      when: not lookup('input', 'rotate_goes_on')
      k3s_snapshot:
        name: before-token-rotation
        required: false
    - name: k3s gets a new token
      k3s_token_rotation:

# A server can exit while another one restarts ("leaderelection lost"). With the old token it could not start again, and
# without a quorum neither could the others.
- name: Every server has the new token before the first restart
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Use the cluster's token
      k3s_token_held:
        from: "{{ lookup('input', 'rotate_on') }}"

- name: The same server first
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - import: rotated-node.yml

- name: The other servers
  hosts: "{{ lookup('setting', 'server_group') }}:!{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s
  steps:
    - import: rotated-node.yml

- name: The agents
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s
    # A stolen agent must not keep the old token valid.
    rollout_tolerates_down: true
  steps:
    - import: rotated-node.yml
    # The API may be down during the plan of an interrupted rotation.
    - name: Check that the earlier bootstrap token is deleted
      when: not ansible_check_mode
      k3s_agent_token:
        required: true

- name: End of the rotation
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Save the new token for the inventory
      k3s_token_noted:
        path: "{{ lookup('input', 'rotate_note') }}"
    - name: Finish the rotation
      k3s_token_rotation_end:

- name: Update the kubeconfigs
  import_playbook: renewed-kubeconfigs.yml
