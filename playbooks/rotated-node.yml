# One node, after a rotation of the cluster's token or CAs.

- name: Use the cluster's token
  k3s_token_held:
    from: "{{ lookup('input', 'rotate_on') }}"
    renew: "{{ lookup('input', 'rotate_agent_tokens') }}"
- name: Restart k3s
  k3s_running:
    state: restarted
- name: Keep the working state for a rollback
  k3s_keep:
