# Starts one node with the files and the data that it has now.

- name: Start or restart k3s
  k3s_service:
- name: Node is ready
  k3s_ready:
- name: Keep the working state for a rollback
  k3s_keep:
