/** Files that a copy can get wrong. The nodes have no tools for extended attributes, so Perl makes the system calls of Linux. */

const calls = process.arch === 'x64' ? { set: 188, get: 191 } : { set: 5, get: 8 };

/** Shell code that fills the working directory. */
export const makeOddFiles = String.raw`set -e
mkdir -p 'sub dir/empty' -- -rf "$(printf 'd%.0s' $(seq 200))"
echo rows > table; : > empty; head -c 3000000 /dev/urandom > random
for name in "$(printf 'new\nline')" "$(printf 'latin\351')" 'back\slash' '*' "it's" ' ' "$(printf 'd%.0s' $(seq 200))/$(printf 'f%.0s' $(seq 200))"; do echo "$name" > "./$name"; done
truncate -s 40M sparse; echo end >> sparse
ln table 'sub dir/hard'; ln -s table relative; ln -s /etc/shadow absolute; ln -s ../../nowhere dangling
mkfifo fifo; mknod null c 1 3
perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new(Local => "socket", Listen => 1) or die'
perl -e 'my @a = ("table", "user.kind", "rows"); syscall(${calls.set}, @a, 4, 0) == 0 or die $!'
chown -hR 999:998 . ; chown 0:0 empty; chown 65534:100 random
chmod 4750 random; chmod 0 empty; chmod 1777 'sub dir'; chmod 2770 .
find . -exec touch -h -d '2020-02-03 04:05:06.789' {} +; touch -d '2040-01-01' random`;

/** Shell code that prints all that every tar must keep. */
export const describeFiles = String.raw`PATH=/usr/bin; find . ! -type s -printf '%y %m %U:%G %Ts %p %l\0' | sort -z | od -c | sha256sum
find . -type f -printf '%n %s %p\0' | sort -z | sha256sum; find . -type f -print0 | sort -z | xargs -0 cat | sha256sum; stat -c %t:%T null`;

/** Prints `rows true 789000000` if GNU tar has kept the attribute, the hole and the fraction of a second. */
export const describeExtras = String.raw`perl -e 'my @a = ("table", "user.kind", "\0" x 4); syscall(${calls.get}, @a, 4); print $a[2] =~ s/\0//gr'
echo " $([ "$(stat -c %b sparse)" -lt 1000 ] && echo true || echo false) $(date -r table +%N)"`;
