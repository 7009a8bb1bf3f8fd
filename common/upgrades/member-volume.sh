# Opens the volume of a MySQL member of any release. The caller sets `volume`, as for files.sh.

upgrade_volume() {
  # Releases up to 0.2.0 kept the remains of an interrupted CLONE there, and not in partial/.
  rm -rf "$volume/data-broken-off"
}
