# Prints facts about a host for the preflight, as lines "key value". $1 is the run's directory. The script
# writes no file.
PATH=$PATH:/usr/sbin:/sbin
export LC_ALL=C
echo "platform $(uname -sm)"
command -v perl >/dev/null && perl -MSocket -MFcntl -e 1 2>/dev/null && echo perl

if addresses=$(ip -o addr show 2>/dev/null); then
  echo "$addresses" | while read -r _ _ _ address _; do echo "address $address"; done
else
  for address in $(hostname -I 2>/dev/null); do echo "address $address"; done
fi

dir=$1
while [ ! -e "$dir" ]; do dir=${dir%/*} && dir=${dir:-/}; done
echo "dir $dir"
[ -d "$dir" ] && [ -w "$dir" ] && echo writable
df -Pk "$dir" 2>/dev/null | {
  read -r _ && read -r _ size _ free _ mount
  [ "${size:-0}" = 0 ] || echo "free $free"
  # The last of several mounts at one point is the visible one.
  [ -r /proc/mounts ] && while read -r _ point _ options _; do
    [ "$point" = "$mount" ] && visible=$options
  done </proc/mounts
  echo "mount $mount"
  echo "options $visible"
}

[ -d /proc/self ] || exit 0
echo proc
while read -r key value; do [ "$key" = CapEff: ] && echo "capabilities $value"; done </proc/self/status
[ -c /dev/fuse ] || echo "lacks fuse"
grep -q cgroup /proc/mounts || echo "lacks cgroups"
grep -qs 3 /proc/sys/kernel/yama/ptrace_scope && echo "lacks ptrace"
# Without the lists of modules, as in a container, the features are unknown.
modules=/lib/modules/$(uname -r)
if [ -r "$modules/modules.dep" ] && [ -r "$modules/modules.builtin" ]; then
  for module in nf_tables nfnetlink_queue; do
    [ -d /sys/module/$module ] || grep -q "/$module\.ko" "$modules/modules.dep" "$modules/modules.builtin" ||
      echo "lacks $module"
  done
fi
exit 0
