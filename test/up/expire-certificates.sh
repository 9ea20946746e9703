# Reissues the certificates in "$@" with $days left (default: expired), with their keys and extensions. Runs on a server, which has the keys of the CAs.
set -e
tls=/var/lib/rancher/k3s/server/tls
for file; do
  case $file in
    *-ca.crt | *-ca.nochain.crt) continue ;;
    */etcd/peer-*) ca=etcd/peer-ca ;;
    */etcd/*) ca=etcd/server-ca ;;
    */client-auth-proxy.crt) ca=request-header-ca ;;
    */client-*) ca=client-ca ;;
    *) ca=server-ca ;;
  esac
  # The request only carries the subject and the extensions, so any key can sign it.
  openssl x509 -in "$file" -noout -pubkey > /run/expired.pub
  expired=$(openssl x509 -x509toreq -in "$file" -key "$tls/$ca.key" -copy_extensions copy |
    openssl x509 -req -force_pubkey /run/expired.pub -copy_extensions copy -CA "$tls/$ca.crt" -CAkey "$tls/$ca.key" -set_serial 1 -days "${days:--1}" 2> /dev/null)
  rest=$(sed '1,/END CERTIFICATE/d' "$file")
  printf '%s\n' "$expired" "$rest" > "$file"
done
sed -i "s|client-certificate-data: .*|client-certificate-data: $(base64 -w0 "$tls/client-admin.crt")|" \
  /etc/rancher/k3s/k3s.yaml /home/debian/.kube/config
