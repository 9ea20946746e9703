# `fleet rotate ca`: loads new CAs into the datastore on the server `rotate_on`, then restarts the servers one at a time,
# then the agents. The CAs are signed by the old ones, or come from the directory `rotate_ca_path`. The token has a hash of the
# CA, so every server gets the new token before the first restart, and agents before their own. After an interruption the
# next run uses the same CAs.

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
        full: true

- name: Check the authorities
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Check that they can be replaced
      k3s_ca_rotatable:
        path: "{{ lookup('input', 'rotate_ca_path') | default(omit) }}"

- name: New authorities
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Save a snapshot first
      when: not lookup('input', 'rotate_goes_on')
      k3s_snapshot:
        name: before-ca-rotation
        required: false
    - name: Load them into the datastore
      k3s_ca_rotation:
        path: "{{ lookup('input', 'rotate_ca_path') | default(omit) }}"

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

- name: The other servers and the agents
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}:!{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s
  steps:
    - import: rotated-node.yml

- name: kubectl on the servers and on this machine
  import_playbook: kubeconfigs.yml

- name: End of the rotation
  hosts: "{{ lookup('input', 'rotate_on') }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Finish the rotation
      k3s_ca_rotation_end:
