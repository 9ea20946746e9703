// A company's DNS server behind a local stub, as systemd-resolved is one: node dns-server.cjs LISTEN_ADDRESS NAME ADDRESS
const [listenAddress, name, address] = process.argv.slice(2);
const socket = require('node:dgram').createSocket('udp4');
const encodedName = Buffer.concat(
  [...name.split('.'), ''].map((label) => Buffer.from([label.length, ...Buffer.from(label)])),
);
const headerLength = 12;

socket.on('message', (query, client) => {
  const nameEnd = query.indexOf(0, headerLength) + 1;
  const isKnown = query.subarray(headerLength, nameEnd).equals(encodedName);
  const hasRecord = isKnown && query.readUInt16BE(nameEnd) === 1;
  // RFC 1035, 4.1: the flags of a recursive answer, with NXDOMAIN for other names, and an A record that points to the question's name.
  const header = [query[0], query[1], 0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, hasRecord ? 1 : 0, 0, 0, 0, 0];
  const record = hasRecord
    ? [0xc0, headerLength, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, ...address.split('.').map(Number)]
    : [];
  const question = query.subarray(headerLength, nameEnd + 4);
  socket.send(Buffer.from([...header, ...question, ...record]), client.port, client.address);
});
socket.bind(53, listenAddress);
