# Prints each public path that begins with `kraftlog`. The input is a list with the JSON of rustdoc for each of our crates.

(map({key: .index[.root | tostring].name, value: .}) | from_entries) as $crates

# The item with this id and its crate. Nothing for an item of a foreign crate.
| def resolve($crate; $id):
    if $crate.index | has($id) then {$crate, item: $crate.index[$id]}
    else
      $crate.paths[$id] as $wanted
      | ($crates[$wanted.path[0] // ""] // empty) as $other
      | $other.paths | to_entries[] | select(.value.path == $wanted.path and .value.kind == $wanted.kind)
      | {crate: $other, item: $other.index[.key]}
    end;

  # The paths below a module.
  def below($path):
    .crate as $crate
    | (.item.inner.module.items // [])[]
    | $crate.index[tostring]
    | select(.visibility == "public")
    | if .inner.use.is_glob then resolve($crate; .inner.use.id | tostring) | below($path)
      else
        "\($path)::\(.inner.use.name // .name)" as $own
        | $own, (resolve($crate; .inner.use.id // .id | tostring) | below($own))
      end;

  resolve($crates.kraftlog; $crates.kraftlog.root | tostring) | below("kraftlog")
